# Each start counts itself in a file outside volumes, and in the log.
name: kept
x-program: &program
  image: "box:1"
  command:
    - sh
    - -c
    - |
      trap 'exit 0' TERM
      trap 'echo signal' USR1
      : > /sick
      echo >> /count
      echo "start $$(wc -l < /count) $$(cat /run/secrets/word)"
      sleep 9999 &
      while :; do wait; done
  secrets: [word]
services:
  app:
    <<: *program
    restart: unless-stopped
    healthcheck: {test: "test ! -s /sick", interval: 2s, retries: 1}
  once: *program
secrets:
  word: {environment: WORD}
