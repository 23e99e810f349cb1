package main

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// runWorker is an ordinary worker of consumer C of stream S. It prints the time, subject and
// payload of each message, terminates "bad…", refuses "fail…" and runs until it is killed.
func runWorker(url string, options []nats.Option) error {
	options = append(options, nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond))
	connection, err := nats.Connect(url, options...)
	if err != nil {
		return err
	}
	js, err := jetstream.New(connection)
	if err != nil {
		return err
	}
	consumer, err := js.Consumer(context.Background(), "S", "C")
	if err != nil {
		return err
	}
	fmt.Println("ready")
	for {
		message, err := consumer.Next(jetstream.FetchMaxWait(time.Second))
		if err != nil {
			continue
		}
		fmt.Println(time.Now().UnixMicro(), message.Subject(), string(message.Data()))
		switch message.Data()[0] {
		case 'b':
			_ = message.Term()
		case 'f':
			_ = message.Nak()
		default:
			_ = message.Ack()
		}
	}
}
