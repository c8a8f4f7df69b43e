-- Supabase and Neon can offer each new table to the web, through these roles. Elsewhere this does nothing.
DO $$
DECLARE
    web text[] := ARRAY['anon', 'anonymous', 'authenticated'];
    exposed regclass;
BEGIN
    FOR exposed IN
        SELECT DISTINCT c.oid FROM pg_class c, pg_roles r
        WHERE c.relname IN ('coord_cluster', 'coord_silo', 'coord_record', 'coord_message')
            AND pg_table_is_visible(c.oid) AND NOT c.relrowsecurity AND r.rolname = ANY (web)
            AND has_table_privilege(r.oid, c.oid, 'SELECT, INSERT, UPDATE, DELETE')
    LOOP
        EXECUTE format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', exposed);
        EXECUTE format('DROP POLICY IF EXISTS coord_not_for_the_web ON %s', exposed);
        EXECUTE format('CREATE POLICY coord_not_for_the_web ON %s USING (current_user <> ALL (%L))', exposed, web);
    END LOOP;
END
$$;
