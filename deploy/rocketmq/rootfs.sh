#!/bin/sh
# Creates the files of the image for RocketMQ's compose files, except for raftmq itself. The shell and the tools are
# Debian's static builds. Nothing of them is run or installed, so this works for any architecture, and without root.
#
#   rootfs.sh DIRECTORY ARCH   needs apt-get, dpkg-deb and debian-archive-keyring
set -eu
umask 022
mkdir -p "$1"
root=$(realpath "$1") arch=$2 work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
sh "$(dirname "$0")/install.sh" "$root/home/rocketmq" /raftmq

cd "$work"
mkdir -p lists/partial "$root/bin" "$root/etc" "$root/root" "$root/tmp" "$root/usr/share/doc"
touch status
[ "$(id -u)" != 0 ] || chown _apt . # as root, apt-get downloads as that user
for archive in 'debian bookworm' 'debian-security bookworm-security'; do
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/$archive main"
done >sources.list
apt() {
  apt-get -qq -o "Dir::State=$work" -o "Dir::State::status=$work/status" -o "Dir::Cache=$work" -o "Dir::Etc::SourceList=$work/sources.list" \
    -o Dir::Etc::SourceParts=- -o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o Acquire::Languages=none "$@"
}
apt update --error-on=any
apt download bash-static busybox-static
for package in bash-static busybox-static; do
  dpkg-deb --extract "$package"_*.deb files
  mkdir "$root/usr/share/doc/$package"
  cp "files/usr/share/doc/$package/copyright" "$root/usr/share/doc/$package"
  dpkg-deb --field "$package"_*.deb Package Version Source Built-Using >"$root/usr/share/doc/$package/version"
done

cd "$root"
mkdir usr/share/common-licenses
cp /usr/share/common-licenses/GPL-[23] /usr/share/common-licenses/LGPL-2.1 usr/share/common-licenses
cp "$work/files/bin/bash-static" bin/bash
cp "$work/files/bin/busybox" bin
ln -s bash bin/sh
ln -s ../raftmq bin/raftmq
ln -s ../bin usr/bin
for tool in awk basename cat chmod chown cp cut date df dirname du echo env expr false find grep gzip head hostname id ip kill less ln ls mkdir mktemp mv \
  nc netstat nslookup pidof ps readlink rm sed seq sleep sort stat tail tar tee test timeout touch tr true uname uniq vi wc wget which whoami xargs; do
  ln -s busybox "bin/$tool"
done
chmod 1777 tmp
printf '%s\n' root:x:0:0::/root:/bin/bash rocketmq:x:3000:3000::/home/rocketmq:/bin/bash >etc/passwd
printf '%s\n' root:x:0: rocketmq:x:3000: >etc/group
echo 'hosts: files dns' >etc/nsswitch.conf
