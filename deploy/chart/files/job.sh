#!/bin/sh
# The steps of the chart's Jobs that use the Kubernetes API. Usage: job.sh FUNCTION [ARGUMENT]...
account=/var/run/secrets/kubernetes.io/serviceaccount
host=$KUBERNETES_SERVICE_HOST
case $host in *:*) host="[$host]" ;; esac

request() {  # RESOURCE/NAME [curl option]...
  case $1 in statefulsets/*) api=apis/apps/v1 ;; *) api=api/v1 ;; esac
  path=$api/namespaces/$(cat $account/namespace)/$1
  shift
  curl -sS --max-time 30 --cacert $account/ca.crt -H "Authorization: Bearer $(cat $account/token)" \
    "$@" "https://$host:$KUBERNETES_SERVICE_PORT/$path"
}

update() {  # RESOURCE/NAME; the merge patch is on standard input
  request "$1" --fail -X PATCH -H 'Content-Type: application/merge-patch+json' -d @- >/dev/null
}

generate_password() {  # secrets/NAME
  secret=$(request "$1" --fail)
  [ -z "$(printf %s "$secret" | jq -r '.data.password // empty')" ] || return 0
  # A leading letter keeps the server from reading a number.
  password=s$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')
  [ ${#password} -eq 33 ]
  # With the resource version, the update fails if another Job was faster.
  printf '{"metadata":{"resourceVersion":%s},"stringData":{"password":"%s"}}' \
    "$(printf %s "$secret" | jq .metadata.resourceVersion)" "$password" | update "$1"
}

wait_until_deleted() {  # RESOURCE/NAME...
  for object; do
    echo "Waiting until $object is deleted"
    until [ "$(request "$object" -o /dev/null -w '%{http_code}')" = 404 ]; do sleep 1; done
  done
}

finish_import() {  # configmaps/NAME
  echo '{"data":{"finished":"true"}}' | update "$1"
}

"$@"
