// Runs SQL statements in the ClickHouse of the package chdb: node clickhouse.js FOLDER CONFIG < statements.json
// Prints one line of JSON for each, with its rows or its error.
const { Session } = require("chdb");

const [folder, config] = process.argv.slice(2);
const session = new Session(folder, { connectionArgs: [`--config-file=${config}`] });
for (const statement of JSON.parse(require("fs").readFileSync(0, "utf8"))) {
    try {
        console.log(JSON.stringify(session.query(statement, "TSVRaw").trim()));
    } catch (error) {
        console.log(JSON.stringify(`ERROR ${error.message}`));
    }
}
session.close();
