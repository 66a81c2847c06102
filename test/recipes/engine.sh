#!/usr/bin/env bash
# Stands in for `docker` and `kubectl`. Volumes are folders in $ENGINE/volumes, and replicas are real processes.
# engine.ts writes the volume and the network prefix of each container to $ENGINE/containers.
set -eu
volumes=$ENGINE/volumes
pids=$ENGINE/pids
pods=$ENGINE/pods
# As if COMPOSE_PROJECT_NAME had this value.
project=rehearsal
mkdir -p "$volumes/config" "$pids" "$pods"

fail() {
	echo "$*" >&2
	exit 1
}

# Replaces this process with a command in a container, which has the variables of the image.
enter() {
	read -r volume prefix < "$ENGINE/containers/$1"
	shift
	mkdir -p "$volumes/$volume"
	cd "$volumes/$volume"
	export HOME=$PWD PAXOS_CHAT_DATA=$PWD/chat
	export PAXOS_CHAT_CONFIG=$volumes/config/cluster.json PAXOS_CHAT_SECRET_FILE=$volumes/config/secret
	exec $prefix "${@//\/config\//../config/}"
}

is_running() { [[ -e $pids/$1 || -e $pods/$1 ]]; }

start() {
	for replica; do
		if is_running "$replica"; then continue; fi
		# The substitution returns once the process id is stored. The file is removed when the replica exits.
		: "$(
			{
				PAXOS_CHAT_ID=${replica#r} enter "$replica" paxos-chat replica >&2 &
				echo $! > "$pids/$replica"
				exec >&2
				wait
				rm "$pids/$replica"
			} < /dev/null 2>> "$ENGINE/log" &
		)"
	done
}

stop() {
	for replica; do
		kill -9 "$(cat "$pids/$replica" 2> /dev/null)" 2> /dev/null || true
		while is_running "$replica"; do sleep 0.02; done
	done
}

# A real engine waits for its timeout. This one gives up as soon as one of the replicas has exited.
wait_until_ready() {
	for replica; do
		until (enter "$replica" curl -skf -o /dev/null "$(cat "$ENGINE/containers/$replica.url")"); do
			for each; do is_running "$each" || fail "$each is not ready"; done
			# Each attempt takes CPU time from the replicas that are starting.
			sleep 0.25
		done
	done
}

delete_volumes() {
	for volume; do
		if is_running "$volume" || [[ $volume == r0 && -e $pods/restore ]]; then fail "$volume is in use"; fi
		[[ -e $volumes/$volume ]] || $ignores_missing || fail "no such volume: $volume"
		rm -rf "${volumes:?}/$volume"
	done
}

delete_pods() {
	for pod; do
		is_running "$pod" || $ignores_missing || fail "no such pod: $pod"
		rm -rf "${pods:?}/$pod" "$volumes/temporary-$pod"
	done
}

# The API server refuses to change an immutable secret.
apply() {
	cp cluster.json "$volumes/config"
	if [[ -e $volumes/config/secret ]] && grep -q 'immutable: true' kustomization.yaml; then
		cmp -s secret "$volumes/config/secret" || fail 'the secret is immutable'
	fi
	cp secret "$volumes/config"
	start r0 r1 r2
}

ignores_missing=false
words=()
for word; do
	case $word in
		--force | --ignore-not-found) ignores_missing=true ;;
		-T | -- | --no-recreate | --timeout=*) ;;
		*paxos-chat-[012] | "$project"_r[012]) words+=("r${word: -1}") ;;
		*_r[012]) fail "$word belongs to another project" ;;
		*) words+=("$word") ;;
	esac
done
set -- "${words[@]}"

case $* in
	'compose build setup' | 'wait --for=jsonpath'*) ;;
	'compose config') printf 'name: %s\nvolumes:\n  r0:\n    name: %s_r0\n' $project $project ;;
	'compose run --rm '*) rm -rf "$volumes/temporary-$4" && enter "${@:4}" ;;
	'compose exec '* | 'exec -i '*) is_running "$3" && enter "${@:3}" ;;
	'exec '*) is_running "$2" && enter "${@:2}" < /dev/null ;;
	'compose up -d') start r0 r1 r2 ;;
	'compose up -d --wait '*) start "${@:5}" && wait_until_ready "${@:5}" ;;
	'compose up -d '*) start "${@:4}" ;;
	'compose down') stop r0 r1 r2 ;;
	'compose kill '*) stop "${@:3}" ;;
	'compose rm --stop '*) stop "${@:4}" ;;
	'volume rm '*) delete_volumes "${@:3}" ;;
	'get secret paxos-chat -o name') find "$volumes/config" -name secret ;;
	'delete secret paxos-chat') rm -f "$volumes/config/secret" ;;
	'apply -k .') apply ;;
	'apply -f '*) test -e "$3" && touch "$pods/${3%.yaml}" ;;
	'wait --for=condition=Ready pod/'*) is_running "${3#pod/}" ;;
	'wait --for=condition=Ready '*) wait_until_ready "${@:3}" ;;
	'delete statefulset/paxos-chat pod/check pod/restore') stop r0 r1 r2 && delete_pods check restore ;;
	'delete pvc -l app=paxos-chat') ignores_missing=true delete_volumes r0 r1 r2 ;;
	# A claim is deleted together with the pod that uses it.
	'delete pvc r'?' --wait=false') touch "$volumes/$3/terminating" ;;
	'delete pod r'?)
		stop "$3"
		if [[ -e $volumes/$3/terminating ]]; then delete_volumes "$3"; fi
		start "$3"
		;;
	'delete pod '*) delete_pods "${@:3}" ;;
	*) fail "the stand-in does not know: $*" ;;
esac
