#!/usr/bin/env bash
# Stands in for `sudo`, `ssh` and `systemd-notify`, whose name is the first argument. $HOME is an operator's folder on
# one machine. Beside it, services.ts writes the machine's network prefix and its unit, and the service has its home.
set -eu
machine=${HOME%/*}

fail() {
	echo "$*" >&2
	exit 1
}

# Replaces this process with a command line of the service's user.
enter() {
	cd "$machine/service"
	HOME=$PWD exec $(cat ../prefix) sh -c "exec $1"
}

# Like `sudo -i`, escapes everything but `$` for a shell, which removes the line breaks.
escape() {
	for word; do printf '%s ' "$(printf %s "$word" | tr -d '\n' | sed 's/[^[:alnum:]_$-]/\\&/g')"; done
}

setting() { sed -n "s/^$1=//p" "$machine/unit"; }

launch() {
	if [[ -e $machine/pid ]]; then return; fi
	rm -f "$machine/ready"
	export "$(setting Environment)" NOTIFY_SOCKET=$machine/ready
	# The substitution returns once the process id is stored. The file is removed when the service exits.
	: "$(
		{
			enter "$(setting ExecStart)" >&2 &
			echo $! > "$machine/pid"
			exec >&2
			wait
			rm "$machine/pid"
		} < /dev/null 2>> "$machine/log" &
	)"
}

# As with `Type=notify`, returns once the service has reported that it is ready.
start() {
	launch
	until [[ -e $machine/ready ]]; do
		[[ -e $machine/pid ]] || fail "the service has failed: $(cat "$machine/log")"
		sleep 0.05
	done
}

stop() {
	kill "$(cat "$machine/pid" 2> /dev/null)" 2> /dev/null || true
	while [[ -e $machine/pid ]]; do sleep 0.02; done
}

case $* in
	'sudo systemctl start paxos-chat') start ;;
	'sudo systemctl stop paxos-chat') stop ;;
	'sudo -iu paxos-chat '*) enter "$(escape "${@:4}")" ;;
	'ssh '*) cd "$machine/../$2/operator" && HOME=$PWD exec sh -c "$3" ;;
	'systemd-notify --ready') touch "$NOTIFY_SOCKET" ;;
	*) fail "the stand-in does not know: $*" ;;
esac
