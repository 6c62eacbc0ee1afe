# yaml-language-server: $schema=./library.schema.json
# Measured demand for large language models: gaps between requests, and lengths in tokens. Source: Azure
# Public Dataset, "Azure LLM inference trace 2023" (CC-BY 4.0), which has every request to two production
# services during one hour of 2023-11-16. Cite: Patel et al., "Splitwise: Efficient Generative LLM Inference
# Using Phase Splitting", ISCA 2024. Traces: https://github.com/Azure/AzurePublicDataset. Each list holds
# the quantiles 0 %, 2 %, 4 %, … 100 %, and is interpolated linearly. The last value is not the observed
# maximum, because one outlier would then represent 2 % of all requests. It is chosen, up to that maximum,
# so that the list has the same mean as the trace. Gaps are shares of the mean gap, so that each scenario
# can set its own rate.
demands:
  azure-conversation-2023:
    about: A conversation service. 19,366 requests, on average one in 0.18 s.
    # prettier-ignore
    gaps:
      [
       0.00%, 0.80%, 2.46%, 4.54%, 6.65%, 8.93%, 11.33%, 13.52%, 15.78%, 17.92%, 20.20%, 22.79%,
      25.40%, 28.00%, 30.86%, 33.58%, 36.41%, 39.10%, 42.14%, 45.17%, 48.25%, 51.27%, 54.71%,
      57.94%, 61.44%, 65.49%, 69.53%, 74.08%, 78.10%, 82.96%, 87.75%, 93.28%, 98.63%, 104.25%,
      110.64%, 118.13%, 125.15%, 132.52%, 140.60%, 148.99%, 159.72%, 171.43%, 184.64%, 197.89%,
      213.29%, 232.63%, 257.12%, 290.59%, 341.92%, 414.36%, 654.27%
      ]
    # prettier-ignore
    contextTokens:
      [
       2, 91, 181, 191, 201, 207, 222, 317, 375, 381, 387, 392, 395, 398, 400, 403, 406, 411, 419,
      433, 703, 903, 972, 994, 1009, 1020, 1031, 1041, 1050, 1060, 1071, 1081, 1092, 1102, 1116,
      1130, 1147, 1171, 1214, 1311, 1315, 1368, 1689, 2032, 2401, 2735, 4073, 4079, 4086, 4098, 4859
      ]
    # prettier-ignore
    generatedTokens:
      [
       7, 24, 38, 44, 49, 54, 59, 64, 69, 73, 77, 81, 84, 86, 89, 91, 93, 95, 97, 100, 103, 107, 110,
      116, 122, 129, 137, 145, 156, 163, 177, 190, 216, 237, 375, 384, 390, 394, 396, 397, 400, 404,
      410, 414, 417, 424, 429, 442, 468, 540, 788
      ]
  azure-code-2023:
    about: A service that completes code, with long prompts, short answers, bursts. 8,819 requests, on average one in 0.39 s.
    # prettier-ignore
    gaps:
      [
       0.00%, 0.01%, 0.02%, 0.03%, 0.04%, 0.05%, 0.14%, 0.21%, 0.24%, 0.27%, 0.30%, 0.40%, 0.50%,
      0.58%, 0.72%, 0.84%, 1.02%, 1.24%, 1.54%, 2.15%, 3.88%, 6.28%, 8.60%, 10.97%, 13.89%, 16.37%,
      19.24%, 22.04%, 23.50%, 23.96%, 24.38%, 24.71%, 25.00%, 25.27%, 25.49%, 25.70%, 25.97%,
      26.36%, 27.55%, 33.08%, 41.08%, 48.82%, 50.62%, 51.35%, 53.47%, 70.03%, 77.00%, 95.48%,
      125.55%, 204.99%, 7518.19%
      ]
    # prettier-ignore
    contextTokens:
      [
       3, 35, 62, 88, 109, 147, 179, 209, 253, 319, 386, 469, 539, 604, 698, 770, 848, 908, 969,
      1027, 1075, 1133, 1205, 1296, 1377, 1469, 1555, 1642, 1724, 1823, 1909, 2024, 2128, 2226,
      2329, 2433, 2546, 2671, 2804, 2975, 3192, 3451, 3714, 4107, 4559, 5188, 5959, 6585, 7430,
      7436, 7437
      ]
    # prettier-ignore
    generatedTokens:
      [
       6, 6, 6, 6, 6, 7, 7, 7, 8, 8, 8, 9, 9, 9, 9, 9, 10, 10, 10, 11, 11, 12, 12, 12, 13, 13, 13,
      14, 14, 15, 16, 16, 17, 18, 19, 20, 21, 23, 25, 27, 29, 32, 37, 42, 48, 55, 65, 79, 105, 171,
      484
      ]
