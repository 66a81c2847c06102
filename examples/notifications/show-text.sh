#!/bin/sh
# A notifier that shows the text. Other local users can read it on the command line of notify-send.
exec notify-send --app-name=paxos-chat -- "$1" "$(sed 's/\\/\\\\/g; s/&/\&amp;/g; s/</\&lt;/g; s/>/\&gt;/g')"
