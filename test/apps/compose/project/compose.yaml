services:
  agent:
    image: tides
    env_file: .env
    environment:
      - DATABASE_URL=${DATABASE_URL}
    ports: ["127.0.0.1:8000:8000"]
    restart: always
    stop_signal: SIGKILL
  notes:
    image: tides
    command: [python3, -m, http.server, "8001"]
    networks:
      default:
        aliases: [notes.internal]
    restart: always
    stop_signal: SIGKILL
