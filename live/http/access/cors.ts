/** Lets web pages from `users.allowedOrigins` call the OpenAI and Anthropic routes. Cookies are never allowed. */
import type { Request, Response } from 'express';

/** Sets the CORS headers for an allowed origin. Returns true if the request was a preflight, which is then answered. */
export function allowOrigin(request: Request, response: Response): boolean {
  response.vary('Origin').set({
    'Access-Control-Allow-Origin': request.get('Origin'),
    'Access-Control-Expose-Headers': '*',
  });
  if (request.method !== 'OPTIONS') return false;
  response.status(204).set({
    'Access-Control-Allow-Methods': 'GET, POST',
    // A wildcard does not cover Authorization.
    'Access-Control-Allow-Headers': 'Authorization, *',
    'Access-Control-Allow-Private-Network': 'true',
    'Access-Control-Max-Age': '600',
  });
  response.end();
  return true;
}
