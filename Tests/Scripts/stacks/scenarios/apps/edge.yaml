# Docker's socket keeps its whole project on one node, so Traefik has a project of its own.
name: edge
services:
  traefik:
    image: apps
    restart: always
    command: traefik --providers.docker --providers.docker.exposedByDefault=false
    ports: ['8082:80']
    volumes: ['/var/run/docker.sock:/var/run/docker.sock']
