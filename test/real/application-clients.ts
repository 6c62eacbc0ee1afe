/** JavaScript clients that get only a URL, a key and a model name. applications.py has the Python ones. */
import { createOpenAI } from '@ai-sdk/openai';
import { HumanMessage, type AIMessageChunk, type BaseMessage } from '@langchain/core/messages';
import { tool } from '@langchain/core/tools';
import { ChatOpenAI } from '@langchain/openai';
import { stepCountIs, streamText, type ModelMessage } from 'ai';
import OpenAI from 'openai';
import { zodFunction, zodResponsesFunction } from 'openai/helpers/zod';
import { z } from 'zod';

export interface Access {
  readonly baseURL: string;
  readonly apiKey: string;
}

/** Streams the next turn of a conversation, runs the tools that the model calls, and returns the answer. */
type Turn = (question: string, hasTools: boolean) => Promise<string>;

export const PLACE = z.object({ city: z.enum(['Paris', 'Rio']) });
const weather = ({ city }: z.infer<typeof PLACE>): string => `sunny in ${city}`;

export const CLIENTS: Record<string, (access: Access, model: string) => Turn> = {
  'the Vercel AI SDK': (access, model) => {
    const messages: ModelMessage[] = [];
    return async (content, hasTools) => {
      messages.push({ role: 'user', content });
      const result = streamText({
        model: createOpenAI(access)(model),
        messages,
        ...(hasTools && {
          tools: { weather: { inputSchema: PLACE, execute: weather } },
          stopWhen: stepCountIs(2),
        }),
      });
      for await (const part of result.fullStream) if (part.type === 'error') throw part.error;
      messages.push(...(await result.response).messages);
      return result.text;
    };
  },

  'openai for Node (responses)': (access, model) => {
    const input: OpenAI.Responses.ResponseInput = [];
    return async (content, hasTools) => {
      input.push({ role: 'user', content });
      const tools = hasTools ? [zodResponsesFunction({ name: 'weather', parameters: PLACE })] : [];
      for (;;) {
        let text = '';
        const { output } = await new OpenAI(access).responses
          .stream({ model, input, tools })
          .on('response.output_text.delta', ({ delta }) => (text += delta))
          .finalResponse();
        input.push(...(output as typeof input));
        const calls = output.filter((item) => item.type === 'function_call');
        if (calls.length === 0) return text;
        for (const { call_id, arguments: json } of calls)
          input.push({ type: 'function_call_output', call_id, output: weather(JSON.parse(json)) });
      }
    };
  },

  'openai for Node (chat)': (access, model) => {
    const { completions } = new OpenAI(access).chat;
    const tools = [zodFunction({ name: 'weather', parameters: PLACE, function: weather })];
    const messages: OpenAI.ChatCompletionMessageParam[] = [];
    return async (content, hasTools) => {
      messages.push({ role: 'user', content });
      const stream = hasTools
        ? completions.runTools({ model, messages, tools, stream: true })
        : completions.stream({ model, messages });
      const message = await stream.finalMessage();
      messages.push(message);
      return message.content!;
    };
  },

  'LangChain.js': ({ baseURL, apiKey }, model) => {
    const chat = new ChatOpenAI({ model, apiKey, configuration: { baseURL } });
    const lookUp = tool(weather, { name: 'weather', schema: PLACE });
    const messages: BaseMessage[] = [];
    return async (question, hasTools) => {
      messages.push(new HumanMessage(question));
      for (;;) {
        const chunks: AIMessageChunk[] = [];
        for await (const chunk of await (hasTools ? chat.bindTools([lookUp]) : chat).stream(messages))
          chunks.push(chunk);
        const message = chunks.reduce((all, chunk) => all.concat(chunk));
        messages.push(message);
        if (!message.tool_calls?.length) return message.text;
        for (const call of message.tool_calls) messages.push(await lookUp.invoke(call));
      }
    };
  },
};
