/** Chats from a member's network namespace until SIGTERM, and then prints the chats as JSON. */
import { once } from 'node:events';
import { chatDuring } from './chats.ts';

const chats = chatDuring(once(process, 'SIGTERM'), process.argv[2], process.env['OPENAI_API_KEY']!);
console.error('chatting');
console.log(JSON.stringify(await chats));
