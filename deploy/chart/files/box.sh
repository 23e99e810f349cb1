#!/bin/sh
# Installs the CLI contexts, then runs the arguments.
umask 077
mkdir -p "$XDG_CONFIG_HOME/nats/context"
# Escaped for JSON, then for sed.
password=$(printf %s "$SYS_PASSWORD" | sed 's/["\\]/\\&/g; s/[|&\\]/\\&/g')
for file in /etc/nats-contexts/*.json; do
  [ -f "$file" ] || continue
  sed "s|[$]SYS_PASSWORD|$password|" "$file" >"$XDG_CONFIG_HOME/nats/context/${file##*/}"
done
printf %s "$DEFAULT_CONTEXT" >"$XDG_CONFIG_HOME/nats/context.txt"
exec "$@"
