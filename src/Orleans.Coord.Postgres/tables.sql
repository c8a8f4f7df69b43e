CREATE TABLE IF NOT EXISTS coord_cluster (
    cluster_id varchar(150) PRIMARY KEY,
    version integer NOT NULL DEFAULT 0
);

CREATE TABLE IF NOT EXISTS coord_silo (
    cluster_id varchar(150) NOT NULL REFERENCES coord_cluster,
    address varchar(45) NOT NULL,
    port integer NOT NULL,
    generation integer NOT NULL,
    name varchar(150) NOT NULL,
    host varchar(150) NOT NULL,
    status integer NOT NULL,
    gateway_port integer NOT NULL,
    suspects text,
    started timestamptz NOT NULL,
    alive timestamptz NOT NULL,
    PRIMARY KEY (cluster_id, address, port, generation)
);

CREATE TABLE IF NOT EXISTS coord_record (
    service_id varchar(150) NOT NULL,
    state_name varchar(150) NOT NULL,
    n0 bigint NOT NULL,
    n1 bigint NOT NULL,
    key varchar(512) NOT NULL,
    payload bytea,
    version integer NOT NULL,
    modified timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (service_id, state_name, n0, n1, key)
);

-- The records are compressed already.
ALTER TABLE coord_record ALTER COLUMN payload SET STORAGE EXTERNAL;
