-- What keeps a process with outdated settings from undoing newer ones.

-- Null where no process has named a limit.
CREATE TABLE icefarm_store.retention (is_only boolean PRIMARY KEY DEFAULT true CHECK (is_only), age_ms bigint, events bigint);
INSERT INTO icefarm_store.retention DEFAULT VALUES;

-- The SHA-256 of each earlier text of webhooks.toml.
CREATE TABLE icefarm_store.superseded_webhooks (hash bytea PRIMARY KEY);

CREATE FUNCTION icefarm_store.supersede_webhooks() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO icefarm_store.superseded_webhooks VALUES (sha256(convert_to(OLD.file, 'UTF8'))) ON CONFLICT DO NOTHING;
    DELETE FROM icefarm_store.superseded_webhooks WHERE hash = sha256(convert_to(NEW.file, 'UTF8'));
    RETURN NULL;
END $$;

-- A trigger also records the changes that processes of version 0.4.0 make.
CREATE TRIGGER supersede AFTER UPDATE ON icefarm_store.webhooks FOR EACH ROW EXECUTE FUNCTION icefarm_store.supersede_webhooks();
