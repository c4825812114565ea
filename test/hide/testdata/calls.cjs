const { Redis } = require("@upstash/redis");

new Redis({ url: "https://shop.upstash.io", token: process.env.MY_UPSTASH_CREDENTIAL })
  .incr("visits")
  .then(() => console.log("upstash works"));
