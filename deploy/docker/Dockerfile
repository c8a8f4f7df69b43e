# A silo in a container. Build it from the repository's root:
#   docker build -f deploy/docker/Dockerfile -t coord .
FROM --platform=$BUILDPLATFORM mcr.microsoft.com/dotnet/sdk:11.0 AS build
ARG TARGETARCH
WORKDIR /source
COPY . .
RUN dotnet publish silo-host -c Release -a "$TARGETARCH" --self-contained false -p:PublishReadyToRun=true -o /app \
    && mkdir -p /data

# Nothing runs here, so it needs no emulator. Its curl has brought Kerberos' libraries for the target's processor.
FROM mcr.microsoft.com/dotnet/sdk:11.0 AS kerberos

# No shell and no package manager; it runs as an ordinary user.
FROM mcr.microsoft.com/dotnet/aspnet:11.0-resolute-chiseled
COPY --from=kerberos /usr/lib/*/libgssapi_krb5.so.2* /usr/lib/*/libkrb5.so.3* /usr/lib/*/libk5crypto.so.3* \
    /usr/lib/*/libkrb5support.so.0* /usr/lib/*/libcom_err.so.2* /usr/lib/*/libkeyutils.so.1* /usr/lib/
COPY --from=build /app /app
COPY --from=build --chown=$APP_UID:$APP_UID /data /data
# No files for debuggers: the root file system may be read-only.
ENV DOTNET_EnableDiagnostics=0 \
    KRB5RCACHEDIR=/tmp \
    Coord__DataDirectory=/data \
    Coord__ClientAddress=* \
    Coord__AdminPort=8080
# No VOLUME: each new container would get an empty one. Without a volume of yours at /data, the silo does not start.
EXPOSE 2181 8080 11111 30000 2888
USER $APP_UID
ENTRYPOINT ["dotnet", "/app/Orleans.Coord.SiloHost.dll"]
CMD ["up"]
