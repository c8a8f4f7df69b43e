-- A table and statements for Orleans' ADO.NET grain storage that behave as those of Orleans' own script for PostgreSQL,
-- which no package carries. What matters to us is kept: no key is unique, a first write inserts where it sees no row,
-- the version is an integer, and a write that conflicts returns the version that it was given.

CREATE TABLE IF NOT EXISTS OrleansQuery (QueryKey varchar(64) PRIMARY KEY, QueryText varchar(8000) NOT NULL);

CREATE TABLE OrleansStorage (
    ServiceId varchar(150) NOT NULL,
    GrainTypeHash integer NOT NULL,
    GrainTypeString varchar(512) NOT NULL,
    GrainIdHash integer NOT NULL,
    GrainIdN0 bigint NOT NULL,
    GrainIdN1 bigint NOT NULL,
    GrainIdExtensionString varchar(512),
    PayloadBinary bytea,
    Version integer
);
CREATE INDEX ON OrleansStorage (GrainIdHash, GrainTypeHash);

INSERT INTO OrleansQuery
SELECT name, replace(statement, '{its row}', $$
    (GrainIdHash, GrainTypeHash, ServiceId, GrainTypeString, GrainIdN0, GrainIdN1)
        = (@GrainIdHash, @GrainTypeHash, @ServiceId, @GrainTypeString, @GrainIdN0, @GrainIdN1)
    AND GrainIdExtensionString IS NOT DISTINCT FROM @GrainIdExtensionString::text$$)
FROM (VALUES
    ('ReadFromStorageKey', $$SELECT PayloadBinary, now(), Version FROM OrleansStorage WHERE {its row}$$),
    ('WriteToStorageKey', $$
        WITH made AS (
            INSERT INTO OrleansStorage
            SELECT @ServiceId, @GrainTypeHash, @GrainTypeString, @GrainIdHash, @GrainIdN0, @GrainIdN1,
                @GrainIdExtensionString::text, @PayloadBinary::bytea, 1
            WHERE @GrainStateVersion::integer IS NULL AND NOT EXISTS (SELECT FROM OrleansStorage WHERE {its row})
            RETURNING Version),
        changed AS (
            UPDATE OrleansStorage SET PayloadBinary = @PayloadBinary::bytea, Version = Version + 1
            WHERE {its row} AND Version = @GrainStateVersion::integer
            RETURNING Version)
        SELECT coalesce(max(Version), @GrainStateVersion::integer) AS NewGrainStateVersion
        FROM (TABLE made UNION ALL TABLE changed) AS written$$),
    ('ClearStorageKey', $$
        UPDATE OrleansStorage SET PayloadBinary = NULL, Version = Version + 1
        WHERE {its row} AND Version = @GrainStateVersion::integer RETURNING Version AS NewGrainStateVersion$$),
    ('DeleteStorageKey', $$
        DELETE FROM OrleansStorage
        WHERE {its row} AND Version = @GrainStateVersion::integer RETURNING Version + 1 AS NewGrainStateVersion$$)
) AS statements (name, statement);
