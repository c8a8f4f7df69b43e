-- The connections between replicas that cannot reach each other. A row stays for some milliseconds.
CREATE UNLOGGED TABLE IF NOT EXISTS coord_message (
    link uuid NOT NULL,
    number bigint NOT NULL,
    payload bytea NOT NULL,
    sent timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (link, number)
);

-- The messages are encrypted, so they cannot be compressed.
ALTER TABLE coord_message ALTER COLUMN payload SET STORAGE EXTERNAL;
