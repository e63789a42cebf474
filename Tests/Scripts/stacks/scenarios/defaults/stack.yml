x-box: &box {image: "box:1", command: sleep 9999, stop_signal: KILL}
services:
  db: {<<: *box, volumes: ["data:/data"]}
  reader: {<<: *box, volumes: ["data:/data:ro"]}
  uploads: {<<: *box, volumes: ["${DISK}/uploads:/data"]}
  media: {<<: *box, volumes: ["${DISK}/link:/data", "${DISK}:/read:ro", "/run/state1:/memory"]}
  files: {<<: *box, volumes: ["files:/data"], logging: {driver: json-file, options: {max-size: 1m}}}
  cache: {<<: *box, volumes: ["cache:/data"], deploy: {labels: {waggle.volumes: failover}}}
  declared: {<<: *box, image: "declared:1", deploy: {restart_policy: {delay: 100ms}}}
volumes:
  data:
  cache:
  files: {driver_opts: {type: none, o: bind, device: "${SHARE}/files"}}
