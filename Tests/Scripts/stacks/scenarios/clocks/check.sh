# shellcheck shell=bash
# Real daemons with wrong clocks: a start in the future, a shifted schedule, and a step forward after a long outage.
declare work

clang -shared -fPIC -o "$work/shift.so" shift.c

# Sets the clock of daemons, in seconds from the machine's: set_clock SECONDS NODE...
set_clock() {
    local n
    for n in "${@:2}"; do printf '%+d\n' "$1" > "$work/clock" && mv "$work/clock" "$work/$n/clock"; done
}
restart() {
    kill_daemon "$1"
    LD_PRELOAD=$work/shift.so CLOCK_FILE=$work/$1/clock start_daemon "$1"
}
# A new task answers on the worker within a minute, and its log comes over a new connection.
works() {
    local began=$SECONDS
    eventually "$1 is created" docker service create -d --no-resolve-image --name "$1" --constraint node.hostname==node2 \
        --stop-signal KILL box:1 sh -c 'echo hello; sleep 999'
    eventually "it runs on the worker" prints hello timeout 5 docker service logs "$1"
    check "within a minute" test $((SECONDS - began)) -lt 60
}
created() { date -d "$(docker service inspect -f '{{json .CreatedAt}}' "$1" | tr -d '"')" +%s; }
is_recent() { local age=$((EPOCHSECONDS + $2 - $(created "$1"))); [ "$age" -ge -2 ] && [ "$age" -lt 90 ]; }
renewals() { grep -c 'certificate was renewed' "$work/$1/log"; }
day=86400

set_clock 0 2
restart 2
for days in 200 -3000; do
    before=$(renewals 1 || true)
    set_clock $((days * day)) 1
    restart 1
    eventually "a manager $days days ahead issues itself a certificate" not prints "^$before\$" eval 'renewals 1 || true'
    set_clock 0 1
    works "after$days"
    # That service was created in the second before the manager noticed the step.
    works "next$days"
    check "its date is right" is_recent "next$days" 0
done

set_clock 7200 1
restart 1
works ahead
set_clock 0 1
restart 1
due=$(date -u -d '+70 seconds' '+%-M %-H')
eventually "a job is due soon" docker service create -d --no-resolve-image --name soon --mode replicated-job \
    -l "waggle.schedule=$due * * *" box:1 sleep 0
eventually "it runs by the right clock" prints 'soon.*complete' waggle_on 1 jobs

before=$(created soon)
set_clock $((400 * day)) 1 2
restart 1
works later
check "its date is right" is_recent later $((400 * day))
check "and older dates stay" test "$before" = "$(created soon)"
