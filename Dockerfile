# Builds a container image: `docker build -t trinamo . && docker run --rm -p 127.0.0.1:8000:8000 trinamo`
# With `--target dynamodb-local`, the image has the user and the default command of amazon/dynamodb-local (docs/server/containers.md).
FROM python:3.14-slim AS build
WORKDIR /src
COPY . .
RUN python -m venv /opt/trinamo \
 && /opt/trinamo/bin/pip install --no-cache-dir --quiet --disable-pip-version-check --constraint requirements.lock . \
 && /opt/trinamo/bin/pip uninstall --quiet --yes pip

FROM python:3.14-slim AS server
# Health checks in Compose files call curl, and need bash as /bin/sh. Their volumes and working directories are in the home of dynamodblocal.
RUN apt-get update && apt-get install --yes --no-install-recommends curl && rm -rf /var/lib/apt/lists/* \
 && ln -sf /bin/bash /bin/sh \
 && useradd --system --create-home --uid 10001 trinamo && useradd --uid 1000 dynamodblocal \
 && install -d -m 1777 -o trinamo -g trinamo /data \
 && install -d -m 1777 -o dynamodblocal -g dynamodblocal /home/dynamodblocal /home/dynamodblocal/data
COPY --from=build /opt/trinamo /opt/trinamo
COPY tools/image/java tools/image/healthcheck /usr/bin/
ENV PATH=/opt/trinamo/bin:$PATH PYTHONUNBUFFERED=1
EXPOSE 8000
HEALTHCHECK --interval=2s --timeout=2s --start-period=2s --retries=15 CMD ["healthcheck"]
ENTRYPOINT ["java"]

FROM server AS dynamodb-local
COPY tools/image/mkdir /usr/local/bin/
USER dynamodblocal
WORKDIR /home/dynamodblocal
CMD ["-jar", "DynamoDBLocal.jar", "-inMemory"]

# The last target is the default.
FROM server AS trinamo
USER trinamo
VOLUME /data
