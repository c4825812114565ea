// An agent that uses DATABASE_URL with Node's pg. It knows nothing about hexrd.
const assert = require("node:assert/strict");
const { text } = require("node:stream/consumers");
const { pipeline } = require("node:stream/promises");
const pg = require("pg");
const copy = require("pg-copy-streams");

async function main() {
  const config = { connectionString: process.env.DATABASE_URL };
  const pool = new pg.Pool(config);
  const numbers = [...Array(100).keys()];
  assert.deepEqual(await Promise.all(numbers.map(async (n) => (await pool.query("select $1::int n", [n])).rows[0].n)), numbers);

  const client = await pool.connect();
  const rows = (numbers.join("\n") + "\n").repeat(2000);
  await client.query("create temp table t (n int)");
  await pipeline([rows], client.query(copy.from("copy t from stdin")));
  assert.equal(await text(client.query(copy.to("copy t to stdout"))), rows);

  const query = client.query(new pg.Query("select pg_sleep(600)"));
  const failure = new Promise((resolve) => query.on("error", resolve));
  while (!(await pool.query("select from pg_stat_activity where wait_event = 'PgSleep'")).rowCount);
  new pg.Client(config).cancel(client, query);
  assert.equal((await failure).code, "57014");

  console.log((await client.query("select current_user")).rows[0].current_user, "ok");
  client.release();
  await pool.end();
}

main();
