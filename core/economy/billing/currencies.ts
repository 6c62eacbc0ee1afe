/** ISO 4217 currencies without a minor unit, and those with three decimals. All others are taken to have cents. */
const WHOLE = 'BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF'.split(' ');
const THOUSANDTHS = 'BHD IQD JOD KWD LYD OMR TND'.split(' ');

/** The smallest amount that a bank can transfer, in micros. A smaller debt is carried forward and causes no arrears. */
export function minorUnitOf(currency: string): number {
  if (WHOLE.includes(currency)) return 1_000_000;
  return THOUSANDTHS.includes(currency) ? 1_000 : 10_000;
}
