import { openai } from "@ai-sdk/openai";
import { streamText } from "ai";
import Stripe from "stripe";

export async function GET() {
  const product = await new Stripe(process.env.STRIPE_SECRET_KEY).products.retrieve("prod_1");
  return streamText({ model: openai.chat(process.env.MODEL), prompt: `Describe ${product.name}` }).toTextStreamResponse();
}
