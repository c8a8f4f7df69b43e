-- The connections between replicas that cannot reach each other. A row stays for some milliseconds.
DO $$
DECLARE
    statement text;
BEGIN
    IF to_regclass('coord_message') IS NOT NULL THEN
        RETURN;
    END IF;

    CREATE UNLOGGED TABLE coord_message (
        link uuid NOT NULL,
        number bigint NOT NULL,
        payload bytea NOT NULL,
        sent timestamptz NOT NULL DEFAULT now(),
        PRIMARY KEY (link, number)
    );

    -- The messages are encrypted, so they cannot be compressed.
    ALTER TABLE coord_message ALTER COLUMN payload SET STORAGE EXTERNAL;

    -- Each account gets exactly the rights that it has to the log. Replicas and backups need them, and whoever
    -- else could write messages would get at the tree.
    FOR statement IN
        SELECT CASE c.relname
            WHEN 'coord_message' THEN format('REVOKE ALL ON coord_message FROM %s', account)
            ELSE format('GRANT %s ON coord_message TO %s', given.privilege_type, account) END
        FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) AS given,
            coalesce(nullif(given.grantee, 0)::regrole::text, 'PUBLIC') AS account
        WHERE c.oid IN (to_regclass('coord_message'), to_regclass('coord_record'))
            AND given.grantee <> (SELECT relowner FROM pg_class WHERE oid = to_regclass('coord_message'))
        ORDER BY c.relname
    LOOP
        EXECUTE statement;
    END LOOP;

    -- If row-level security hides the log from an account, it hides the messages too.
    IF (SELECT relrowsecurity FROM pg_class WHERE oid = to_regclass('coord_record')) THEN
        ALTER TABLE coord_message ENABLE ROW LEVEL SECURITY;
        CREATE POLICY coord_like_the_log ON coord_message USING (EXISTS (SELECT FROM coord_record));
    END IF;
END
$$;
