-- A table and statements for Orleans' ADO.NET grain storage that behave as those of Orleans' own script for MySQL,
-- which no package carries. What matters to us is kept: a payload is a BLOB, no key is unique, a first write inserts
-- where it sees no committed row, reads and updates take one row, and nothing deletes, as before Orleans 10.1.

CREATE DATABASE orleans;
USE orleans;

CREATE TABLE OrleansQuery (QueryKey varchar(64) PRIMARY KEY, QueryText varchar(8000) NOT NULL);

CREATE TABLE OrleansStorage (
    ServiceId varchar(150) NOT NULL,
    GrainIdHash int NOT NULL,
    GrainIdExtensionString varchar(512),
    PayloadBinary blob,
    Version int,
    INDEX (GrainIdHash)
);

DELIMITER //
CREATE PROCEDURE put(service varchar(150), hash int, name varchar(512), known int, payload blob)
BEGIN
    DECLARE written int;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; RESIGNAL; END;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    START TRANSACTION;
    IF known IS NULL THEN
        INSERT INTO OrleansStorage SELECT service, hash, name, payload, 1 FROM DUAL WHERE NOT EXISTS (
            SELECT 1 FROM OrleansStorage WHERE (ServiceId, GrainIdHash, GrainIdExtensionString) = (service, hash, name));
        SET written = row_count();
    ELSE
        UPDATE OrleansStorage SET PayloadBinary = payload, Version = known + 1
        WHERE (ServiceId, GrainIdHash, GrainIdExtensionString, Version) = (service, hash, name, known) LIMIT 1;
        SET written = row_count();
    END IF;
    SELECT if(written > 0, coalesce(known, 0) + 1, known) AS NewGrainStateVersion;
    COMMIT;
END //
DELIMITER ;

INSERT INTO OrleansQuery VALUES
    ('ReadFromStorageKey', 'SELECT PayloadBinary, utc_timestamp(), Version FROM OrleansStorage
        WHERE (ServiceId, GrainIdHash, GrainIdExtensionString) = (@ServiceId, @GrainIdHash, @GrainIdExtensionString)
        LIMIT 1'),
    ('WriteToStorageKey',
        'CALL put(@ServiceId, @GrainIdHash, @GrainIdExtensionString, @GrainStateVersion, @PayloadBinary)'),
    ('ClearStorageKey', 'CALL put(@ServiceId, @GrainIdHash, @GrainIdExtensionString, @GrainStateVersion, NULL)');
