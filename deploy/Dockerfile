# A Watershed node. Build it from a checkout or from the unpacked npm package:
#
#   docker build -f deploy/Dockerfile -t watershed .
#
# The base is Debian, because ONNX Runtime needs glibc. Models run on the CPU.
FROM node:26-bookworm-slim AS build
WORKDIR /opt/watershed
COPY . .
# A checkout is compiled here. The npm package is already compiled, and has no lock file.
RUN if [ -f tsconfig.build.json ]; then npm ci --ignore-scripts && npm run build && npm prune --omit=dev --ignore-scripts; else npm install --omit=dev --ignore-scripts; fi

FROM node:26-bookworm-slim
WORKDIR /opt/watershed
COPY --from=build /opt/watershed/package.json /opt/watershed/LICENSE ./
COPY --from=build /opt/watershed/cli/watershed.js ./cli/
COPY --from=build /opt/watershed/dist ./dist
COPY --from=build /opt/watershed/scenarios ./scenarios
COPY --from=build /opt/watershed/node_modules ./node_modules
RUN ln -s /opt/watershed/cli/watershed.js /usr/local/bin/watershed && install -d -o node -g node -m 0700 /var/lib/watershed

# The volume holds the node's folder, `node`, and the cache of downloaded models.
VOLUME /var/lib/watershed
WORKDIR /var/lib/watershed
ENV HF_HOME=/var/lib/watershed/models
USER node
# Peers, users, and metrics.
EXPOSE 7400 7443 7490
HEALTHCHECK --interval=30s --timeout=10s --start-period=30s CMD ["node", "-e", "fetch('http://127.0.0.1:7490/healthz').then((reply) => process.exit(reply.ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["watershed"]
CMD ["node", "start", "node"]
