/**
 * Protects formulas from the Markdown parser, which would turn `2*3*4` into 234 and drop TeX's backslashes. Their
 * punctuation is replaced by Unicode noncharacters before parsing, and restored afterwards. Unlike a parser rule, this
 * also protects a `|` in a table's cell and a `-` at the start of a line.
 */
const PUNCTUATION = '!#&()*+-.<=>[\\]_|~';
const FIRST_MASK = 0xfdd0;
const MASKS = /[\ufdd0-\ufdef]/g;

/** No formula has a backtick, so code keeps its bounds. Lengths are limited, so unclosed delimiters take linear time. */
const TEX = new RegExp(
  [
    /\\\([^`]{1,2000}?\\\)/,
    /\\\[[^`]{1,2000}?\\\]/,
    /\\begin\{(?<environment>[a-zA-Z*]{1,20})\}[^`]{1,2000}?\\end\{\k<environment>\}/,
    /\$\$(?! *\| )[^`$\n]{1,2000}\$\$/,
    // Several lines need a sign of mathematics, because lists of restaurants also have `$$`.
    /\$\$(?=[^`$]{0,2000}[\\^_=]|[^`$]{0,2000}\n *\$\$)[^`$]{1,2000}\$\$/,
    // These two do not match prices, as in `$5 or $6`.
    /(?<![\w\\])\$(?!\s)[^`$\n]{1,2000}(?<![\s\\])\$(?!\w)/,
    /\$ (?=[^`$\n]{0,2000}[\\^_=])[^`$\n]{1,2000} \$(?!\w)/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
);

/** Other scripts are left out, because Chinese and Japanese put emphasis between letters. */
const SYMBOL = String.raw`\p{sc=Latin}\p{sc=Greek}\p{N}`;
const AFTER_OPERAND = String.raw`(?<=[${SYMBOL})\]}'!%°])`;
const BEFORE_OPERAND = String.raw`(?=[${SYMBOL}(\[{\\√$€£]|[-.]\d)`;
/** The group matches bold text that ends within a word, as in `**H**ypertext`. */
const POWER = new RegExp(
  String.raw`((?<!\S)\*\*[^*\s][^*\n]*\*\*(?!\d))|${AFTER_OPERAND}\*\*${BEFORE_OPERAND}`,
  'gu',
);
const OPERATOR = new RegExp(String.raw`(?:${AFTER_OPERAND}\*|(?<=\})_)${BEFORE_OPERAND}|(?<=\^\{?)\*`, 'gu');

export function maskFormulas(text: string): string {
  return text
    .replace(MASKS, '\ufffd')
    .replace(TEX, maskTex)
    .replace(POWER, (stars, bold?: string) => bold ?? mask(stars))
    .replace(OPERATOR, mask);
}

export function unmaskFormulas(text: string): string {
  return text.replace(MASKS, (one) => PUNCTUATION.charAt(one.charCodeAt(0) - FIRST_MASK));
}

/** If every further line starts with `>`, the formula is in a quotation, whose marks the parser must see. */
function maskTex(formula: string): string {
  const isQuoted = !/\n(?! *>)/.test(formula);
  return isQuoted ? formula.replace(/[^ >\n].*/g, mask) : mask(formula);
}

function mask(text: string): string {
  return text.replace(/./g, (one) =>
    PUNCTUATION.includes(one) ? String.fromCharCode(FIRST_MASK + PUNCTUATION.indexOf(one)) : one,
  );
}
