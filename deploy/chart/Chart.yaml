apiVersion: v2
# That of the chart it takes the place of: Flux uninstalls a release whose chart has another name.
name: nats
description: Rubus, a NATS-compatible message broker, with the values of the former chart "nats"
type: application
# `./dev version X.Y.Z` sets both together with io/version.h; a test checks that they agree.
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.21.0-0"
keywords: [nats, jetstream, messaging, raspberry-pi]
annotations:
  # The image of this chart's server, without its tag. What is released names the registry that it
  # was pushed to; "localhost" is where images are that were imported into the nodes by hand.
  rubus/image: localhost/rubus
