// An agent whose code requires TLS, with and without verification.
const pg = require("pg");
const postgres = require("postgres");

async function main() {
  for (const ssl of ["require", true]) {
    const sql = postgres(process.env.DATABASE_URL, { ssl });
    console.log((await sql`select current_user`)[0].current_user);
    await sql.end();
  }
  const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL.split("?")[0], ssl: true });
  console.log((await pool.query("select current_user")).rows[0].current_user);
  await pool.end();
}

main();
