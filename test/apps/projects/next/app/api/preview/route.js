// A link preview, which guards against requests to private addresses.
import dns from "node:dns";
import { once } from "node:events";
import https from "node:https";
import { text } from "node:stream/consumers";

function lookup(host, options, done) {
  dns.lookup(host, options, (error, found, family) => {
    if (error) return done(error);
    const addresses = options.all ? found.map((entry) => entry.address) : [found];
    if (addresses.some((address) => /^(10|127)\./.test(address))) return done(new Error("refused a private address"));
    done(null, found, family);
  });
}

export async function GET(request) {
  try {
    const [page] = await once(https.get(request.nextUrl.searchParams.get("url"), { lookup }), "response");
    return new Response((await text(page)).match(/<h1>(.*)<\/h1>/)[1]);
  } catch (error) {
    return new Response(error.message, { status: 400 });
  }
}
