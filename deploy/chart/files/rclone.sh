#!/bin/sh
# Usage: rclone.sh ACTION FOLDER REMOTE. FOLDER has one backup directory for each account.
#   fetch            downloads what FOLDER lacks or has damaged; a failure does not stop the backup
#   fetch-or-fail    the same before a restore
#   upload           uploads verified files, then deletes what `rubus backup` has expired
# At every moment each manifest on the remote has its archives there (ADR 106).
set -eu
action=$1 folder=$2 remote=$3
case $remote in *: | */) prefix=$remote ;; *) prefix=$remote/ ;; esac
# Otherwise rclone tries to create the bucket before it writes, which a restricted key may not.
export LC_ALL=C RCLONE_S3_NO_CHECK_BUCKET="${RCLONE_S3_NO_CHECK_BUCKET:-true}"
unset RCLONE_PROGRESS # it would mix with the output that this script reads
name='[-0-9A-Za-z_]+'
nl='
'

say() { echo "$action: $*" >&2; }
fail() {
  say "$*"
  [ "$action" = fetch ] || exit 1
  say "the backup continues with what the volume has"
  exit 0
}
has() { case $nl$1$nl in *"$nl$2$nl"*) ;; *) return 1 ;; esac; } # LINES LINE
checksum() { rclone hashsum xxh128 | cut -d ' ' -f 1; }

# ---- One account, whose directories are $here and $there ----

manifests_in() { grep -E "^generations/$name\.json$" | sort -r; }
local_manifests() { (cd "$here" && find generations -type f) | manifests_in; }

# FOLDER:CHECKSUM:BYTES for each stream of a manifest; with "all", also for its vanished streams.
entries_of() {
  end='s/"stream_count":.*//'
  [ "${2:-}" != all ] || end=''
  tr -d ' \n' <"$here/$1" | sed "$end" |
    grep -oE "\"folder\":\"$name/$name\",\"checksum\":\"$name\"[^}]*\"archive_bytes\":[0-9]+" |
    sed -E 's/^"folder":"([^"]*)","checksum":"([^"]*)".*:([0-9]+)$/\1:\2:\3/'
}

# The newest manifest lists the vanished streams, except those of one that no backup has seen yet.
needed_entries_of() {
  if has "$newest$nl$fetched" "$1"; then entries_of "$1" all; else entries_of "$1"; fi
}

has_archive() { # FILES FOLDER
  has "$1" "streams/$2/backup.json" &&
    { has "$1" "streams/$2/stream.arc.s2" || has "$1" "streams/$2/stream.tar.s2"; }
}
files_of() { printf 'streams/%s/%s\n' "$1" backup.json "$1" stream.arc.s2 "$1" stream.tar.s2; }

is_intact() { # ENTRY
  set -- "$1" "$here/streams/${1%%:*}/backup.json" "$here/streams/${1%%:*}"/stream.???.s2
  [ -f "$2" ] && [ -f "$3" ] && [ "$(wc -c <"$3")" = "${1##*:}" ] || return 1
  [ -z "$can_verify" ] || case $1 in *":$(cat "$2" "$3" | checksum):"*) ;; *) return 1 ;; esac
}

# Prints "verified", "damaged", or "unverified" for one that looks whole but has no usable seal.
state_of() { # MANIFEST
  last=$(tail -n 1 "$here/$1" 2>/dev/null) || last=''
  case $can_verify$last in
    'yes"seal":"'*)
      seal="\"seal\":\"$(sed '$d' "$here/$1" | checksum)\"}"
      if [ "$last" = "$seal" ]; then echo verified; else echo damaged; fi
      ;;
    '"seal":"'*'"}' | 'yes}' | '}' | *'"stream_count":'*'}') echo unverified ;;
    *) echo damaged ;;
  esac
}

copy() { # FROM TO FILES
  [ -z "$3" ] ||
    echo "${3%"$nl"}" | rclone copy "$1" "$2" --files-from-raw - --no-traverse --ignore-times
}

fetch_manifests() {
  for manifest in $(echo "$offsite" | manifests_in); do
    if [ -e "$here/expired/${manifest#*/}" ] || [ "$(state_of "$manifest")" = verified ] ||
      { [ -f "$here/$manifest" ] && rclone cat "$there/$manifest" | cmp -s - "$here/$manifest"; }
    then
      continue
    fi
    rclone cat "$there/$manifest" >"$here/incoming" || fail "cannot download $there/$manifest"
    if [ "$(state_of incoming)" = damaged ]; then
      say "$there/$manifest is damaged"
    else
      mv "$here/incoming" "$here/$manifest" || fail "cannot write $here/$manifest"
      fetched=$fetched$manifest$nl
    fi
  done
  rm -f "$here/incoming"
}

# The newest generation first, in case the volume is too small for all.
fetch_archives() {
  find "$here/streams" -name '*.partial' -type f -delete || say "cannot clean $here/streams"
  manifests=$(local_manifests) seen=''
  newest=${manifests%%"$nl"*}
  for manifest in $manifests; do
    wanted=''
    for entry in $(needed_entries_of "$manifest"); do
      if ! has "$seen" "$entry" && has_archive "$offsite" "${entry%%:*}" && ! is_intact "$entry"
      then
        wanted=$wanted$(files_of "${entry%%:*}")$nl
      fi
      has "$seen" "$entry" || seen=$seen$entry$nl
    done
    copy "$there" "$here" "$wanted" || fail "cannot download the archives of $there/$manifest"
  done
}

# Adds the files of an archive to $archives if the remote needs them. False if neither side has it.
offer_archive() { # ENTRY
  archive=${1%%:*}
  if has_archive "$equal" "$archive" || has "$archives" "streams/$archive/backup.json" ||
    { [ -z "$can_verify" ] && has_archive "$offsite" "$archive"; }; then
    return 0
  elif is_intact "$1"; then
    archives=$archives$(files_of "$archive")$nl
  else
    say "$here/streams/$archive is damaged and is not uploaded"
    has_archive "$offsite" "$archive"
  fi
}

# Sets $doubt unless the remote then has every generation of the volume.
upload_generations() {
  equal='' archives='' ready='' doubt=''
  [ -z "$offsite" ] || equal=$(rclone check "$here" "$there" --one-way --match - \
    --include '/streams/**' --include '/generations/*.json' 2>/dev/null) || true
  for manifest in $manifests; do
    state=$(state_of "$manifest")
    if [ "$state" = unverified ] && has "$offsite" "$manifest" && ! has "$equal" "$manifest"; then
      state=damaged
    fi
    if [ "$state" != damaged ]; then
      saved=$(entries_of "$manifest")
      for entry in $(needed_entries_of "$manifest"); do
        offer_archive "$entry" || ! has "$saved" "$entry" || state=damaged
      done
    fi
    if [ "$state" = damaged ]; then
      say "$here/$manifest or one of its archives is damaged, so nothing is deleted from $there"
      doubt=yes
      [ "$manifest" != "$newest" ] || status=1
    elif ! has "$equal" "$manifest"; then
      ready=$ready$manifest$nl
    fi
  done
  copy "$here" "$there" "$archives" || fail "cannot upload to $there"
  copy "$here" "$there" "$ready" || fail "cannot upload to $there"
}

delete() { # FILES
  [ -z "$1" ] || echo "${1%"$nl"}" | rclone delete "$there" --files-from-raw - --no-traverse
}

# A file that the volume merely lacks stays on the remote.
delete_expired() {
  expired='' unknown=''
  for manifest in $(echo "$offsite" | manifests_in); do
    if has "$manifests" "$manifest"; then
      continue
    elif [ -e "$here/expired/${manifest#*/}" ]; then
      expired=$expired$manifest$nl
    else
      unknown=$manifest
    fi
  done
  delete "$expired" || fail "cannot delete from $there"
  rm -f "$here"/expired/*.json
  if [ -n "$unknown" ]; then
    say "the volume lacks $there/$unknown, so no archive is deleted there"
    return 0
  fi
  # A remote that ignores case can list a folder under another spelling than a manifest has.
  unused=$({
    for manifest in $manifests; do entries_of "$manifest" all; done
    echo "$offsite" | grep -E "^streams/$name/$name/[^:]*$" || true
  } | awk -F '[/:]' '/:/ { used[tolower($1 "/" $2)] = 1; next }
    /\.partial$/ || !(tolower($2 "/" $3) in used)')
  delete "$unused" || fail "cannot delete from $there"
  [ -z "$unused" ] || rclone rmdirs "$there/streams" --leave-root || say "empty folders remain"
}

# ---- All accounts ----

local_accounts() {
  (cd "$folder" && printf '%s\n' */generations) | sed -nE "s|^($name)/generations$|\1|p"
}

fetch_account() {
  mkdir -p "$here/generations" "$here/streams" "$here/expired" || say "cannot prepare $here"
  fetch_manifests
  fetch_archives
}

upload_account() {
  manifests=$(local_manifests)
  newest=${manifests%%"$nl"*}
  [ -n "$manifests" ] || return 0
  upload_generations
  [ -n "$doubt" ] || delete_expired
}

# A failure ends only its account's subshell. In a condition, that would run without `set -e`.
for_each() { # ACCOUNTS
  for account in $1; do
    here=$folder/$account there=$prefix$account fetched=''
    offsite=$(echo "$listing" | sed -n "s|^$account/||p")
    (
      if [ "$action" = upload ]; then upload_account; else fetch_account; fi
      exit "$status"
    ) &
    wait $! || status=1
  done
}

# `rubus backup` moves the manifests that it deletes into this folder, if it exists.
for account in $(local_accounts); do
  mkdir -p "$folder/$account/expired" || say "cannot create $folder/$account/expired"
done

can_verify=yes
if ! rclone hashsum | grep -q xxh128; then
  can_verify=''
  say "this rclone lacks xxh128, so only sizes are checked and no remote file is repaired"
fi

code=0 status=0
listing=$(rclone lsf "$remote" --recursive --files-only --contimeout 20s --timeout 1m \
  --retries 1 --low-level-retries 2) || code=$?
[ $code = 0 ] || [ $code = 3 ] || fail "cannot list $remote" # 3: it does not exist yet

case $action in
  fetch | fetch-or-fail)
    for_each "$(echo "$listing" | sed -nE "s|^($name)/generations/.*|\1|p" | sort -u)"
    ;;
  upload)
    [ $code = 0 ] || RCLONE_S3_NO_CHECK_BUCKET=false rclone mkdir "$remote"
    for_each "$(local_accounts)"
    ;;
  *) fail "no such action" ;;
esac
exit $status
