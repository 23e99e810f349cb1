"""Account JWTs configure tracing and latency metrics. --server may be nats-server."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "operator"))
from trace_case import SAMPLED, BusClient, header_block, next_json
from claims import Key, user_jwt
from operator_case import OperatorCase, main


class Claims(OperatorCase):
    def test_a_sampled_request_is_traced_into_the_exporter_and_measured(self):
        exporter = Key("A")
        self.serve()
        self.push(exporter, exports=[{"subject": "s", "type": "service", "allow_trace": True,
                                      "service_latency": {"sampling": "headers", "results": "r"}}])
        self.push(self.account, trace={"dest": "reports"},
                  imports=[{"subject": "s", "type": "service", "account": exporter.public}])
        service, client = (
            BusClient(self.server.port, jwt=user_jwt(key, self.user, bearer_token=True))
            for key in (exporter, self.account))
        with service, client:
            service.sub("s").sub("r", "2").sync()
            client.sub("reports").sub("reply", "2")
            client.pub("s", reply="reply", headers=header_block({"traceparent": SAMPLED}))
            service.pub(service.message().reply)
            self.assertEqual([event["type"] for event in next_json(client, "reports")["events"]],
                             ["in", "si", "eg"])
            self.assertEqual(next_json(service, "r")["status"], 200)


if __name__ == "__main__":
    main()
