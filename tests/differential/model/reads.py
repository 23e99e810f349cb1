"""The replies to a message get and a direct get."""

import base64

from model.stream import header_block


def stored_message(stream, request):
    """The predicted fields of the reply to STREAM.MSG.GET."""
    if not (found := stream.find(request)):
        return {"error": {"err_code": 10037}}
    subject, headers, payload, _ = stream.messages[found[0]]
    message = {"subject": subject, "seq": found[0],
               "data": base64.b64encode(payload).decode() or None}
    if headers and not request.get("no_hdr"):
        message["hdrs"] = base64.b64encode(header_block(headers))
    return {"message": message}


def direct_replies(stream, request):
    """Yields the header block and payload of each reply."""
    found, is_list = stream.find(request), "multi_last" in request
    if not found:
        yield header_block({}, "404 No Results" if is_list else "404 Message Not Found"), b""
        return
    is_batch, is_bare = is_list or "batch" in request, request.get("no_hdr") and not is_list
    progress = {"Nats-Num-Pending": len(found), "Nats-Last-Sequence": 0}
    size = 0
    for sequence in found[:request.get("batch", None if is_list else 1)]:
        if 0 < request.get("max_bytes", 0) <= size:
            break
        subject, headers, payload, _ = stream.messages[sequence]
        size += len(subject) + len(header_block(headers) + payload)
        progress["Nats-Num-Pending"] -= not is_bare
        origin = {"Nats-Stream": stream.config["name"], "Nats-Subject": subject,
                  "Nats-Sequence": sequence, "Nats-Time-Stamp": "TIME"}
        headers = headers | origin | (progress if is_batch else {})
        yield header_block({} if is_bare else headers), payload
        progress["Nats-Last-Sequence"] = sequence
    if "up_to_time" in request:
        progress["Nats-UpTo-Sequence"] = stream.first_since(request["up_to_time"]) - 1
    elif is_list:
        progress["Nats-UpTo-Sequence"] = request.get("up_to_seq", stream.last)
    if is_batch:
        yield header_block(progress, "204 EOB"), b""
