#!/bin/sh
# Usage: rclone.sh fetch|upload FOLDER REMOTE. FOLDER has one backup directory for each account.
# Files never change, and at every moment each manifest on the remote has its archives there.
set -eu
action=$1 folder=$2 remote=$3
archives='/*/streams/**' manifests='/*/generations/*.json'

case $action in
  fetch)  # so that an upload from a new volume deletes nothing that retention would keep
    rclone mkdir "$remote"
    rclone copy "$remote" "$folder" --ignore-existing --include "$archives"
    rclone copy "$remote" "$folder" --ignore-existing --include "$manifests"
    ;;
  upload)
    rclone copy "$folder" "$remote" --include "$archives"
    rclone sync "$folder" "$remote" --include "$manifests" --delete-after
    rclone sync "$folder" "$remote" --include "$archives"
    ;;
esac
