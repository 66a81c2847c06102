# Build from the root of the repository: docker build --pull -f examples/docker/Dockerfile -t paxos-chat .
# The base needs Node 22.13 or later, npm and glibc.
ARG BASE=node:24-slim

FROM ${BASE} AS build
WORKDIR /app
COPY .npmrc package.json package-lock.json tsconfig.json cluster.json LICENSE ./
COPY cli cli
COPY source source
COPY web web
# --include=prod overrides the include=dev of .npmrc.
RUN npm ci \
	&& npm ci --include=prod --omit=dev --omit=optional --ignore-scripts \
	&& mkdir /out \
	&& cp -a --parents package.json cluster.json LICENSE cli/bin.js dist node_modules /out

FROM ${BASE}
COPY --from=build /out /opt/node_modules/paxos-chat
# A new named volume takes the owner of its mount point.
RUN rm -rf /usr/local/lib/node_modules /usr/local/include/node /opt/yarn* /usr/local/bin/npm /usr/local/bin/npx \
		/usr/local/bin/corepack /usr/local/bin/yarn* \
	&& ln -s /opt/node_modules/paxos-chat/cli/bin.js /usr/local/bin/paxos-chat \
	&& install -d -o 1000 -g 1000 -m 0700 /config /data
USER 1000:1000
WORKDIR /data
ENV HOME=/data \
	LANG=C.UTF-8 \
	PAXOS_CHAT_CONFIG=/config/cluster.json \
	PAXOS_CHAT_SECRET_FILE=/config/secret \
	PAXOS_CHAT_DATA=/data/chat
EXPOSE 7100
ENTRYPOINT []
CMD ["paxos-chat", "replica"]
