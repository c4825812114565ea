# The agent of pods.sh. It puts and gets forever, each time with a new client. `hexrd files` adds a client that stays connected.
until hexrd whoami >/dev/null 2>&1; do sleep 1; done # SPIRE may issue the pod's default ID first
mkdir -p /dev/shm/loop
(hexrd files /dev/shm/loop/last=last 2>/dev/null; echo "FAILED: hexrd files exited") &
n=0
while sleep 0.5; do
	n=$((n + 1))
	if printf "value-$n" | hexrd put "loop/$n" >/dev/null && echo "stored $n" && [ "$(hexrd get "loop/$n")" = "value-$n" ]; then
		continue
	fi
	echo "FAILED: round $n"
done
